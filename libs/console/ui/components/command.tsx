/** Text that the user can copy. */
import { useSignal } from '@preact/signals';
import { Check, Copy } from 'lucide-preact';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { withCommandName } from '../branding.js';
import { splitCommands } from '../format.js';
import { Button } from './button.js';

interface CopyableProps {
  readonly label: string;
  readonly text: string;
}

export function Copyable(props: CopyableProps): JSX.Element {
  return (
    <figure class="copyable">
      <figcaption>{props.label}</figcaption>
      <div>
        <CodeWithButton {...props} />
      </div>
    </figure>
  );
}

function CodeWithButton(props: CopyableProps): JSX.Element {
  const copied = useSignal<string | undefined>(undefined);
  const code = useRef<HTMLElement>(null);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(props.text);
      copied.value = props.text;
    } catch {
      // Without access to the clipboard, the user copies the selection.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
    }
  };
  const isCopied = copied.value === props.text;
  return (
    <>
      <code ref={code}>{props.text}</code>
      <Button
        variant="quiet"
        small
        icon={isCopied ? Check : Copy}
        label={`${isCopied ? 'Copied' : 'Copy'}: ${props.label}`}
        onClick={() => void copy()}
      />
    </>
  );
}

/** A shell command. Build it with `microctl()` from `format.ts`, which quotes the arguments. */
export function Command(props: { readonly text: string; readonly label?: string }): JSX.Element {
  const text = props.text.replace(/^microctl(?= )/, withCommandName);
  return <Copyable label={props.label ?? 'Equivalent command'} text={text} />;
}

/** Prose in which each command is code with a copy button. */
export function Advice({ text }: { readonly text: string }): JSX.Element {
  const parts = splitCommands(text).map(withCommandName);
  return (
    <>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <span key={index} class="inline-command">
            <CodeWithButton label={part} text={part} />
          </span>
        ),
      )}
    </>
  );
}
