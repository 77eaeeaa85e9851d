import { useSignal } from '@preact/signals';
import { Download } from 'lucide-preact';
import type { JSX } from 'preact';
import { messageOf } from '../../api/client.js';
import { startDownload } from '../../api/download.js';
import { can, isDisconnected } from '../../api/session.js';
import { Button } from '../../components/button.js';
import { Notice } from '../../components/notice.js';
import { showToast } from '../../components/toast.js';
import { sessionEnded } from '../data/session-state.js';

export function SupportButton(): JSX.Element | null {
  const error = useSignal<unknown>(undefined);
  const download = async (): Promise<void> => {
    error.value = undefined;
    try {
      await startDownload('core/1.0/support-archive', '', sessionEnded());
      showToast('The member is collecting the archive. Your browser then saves it.');
    } catch (failure) {
      error.value = failure;
    }
  };
  if (!can('daemon')) return null;
  return (
    <>
      <Button icon={Download} disabled={isDisconnected.value} onClick={() => void download()}>
        Download support archive
      </Button>
      {error.value !== undefined && <Notice tone="critical">{messageOf(error.value)}</Notice>}
    </>
  );
}
