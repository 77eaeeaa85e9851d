/** The certificates that browsers see, and the upload of a new one. */
import type { InstalledCertificate, ServerCertificate } from '@microcluster/nest/client';
import { ShieldCheck, Upload } from 'lucide-preact';
import type { JSX } from 'preact';
import { ApiError, fieldError, request } from '../../api/client.js';
import { readFile } from '../../api/files.js';
import { useResource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge } from '../../components/badge.js';
import { Details } from '../../components/details.js';
import { Dialog } from '../../components/dialog.js';
import { Field, FieldGroup } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Page, TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';

const PATH = 'core/1.0/server-certificates';
const MAX_FILE_BYTES = 64 * 1024;
const FILE_FIELDS = ['certificate', 'key', 'chain'];
/** A rotation waits for members that may be offline. */
const INSTALL_TIMEOUT_MS = 300_000;

const COLUMNS: readonly Column<ServerCertificate>[] = [
  { title: 'Server', render: ({ server }) => <strong>{titleOf(server)}</strong> },
  { title: 'Valid for', render: ({ names }) => names.join(', ') },
  { title: 'Issuer', render: ({ issuer }) => issuer ?? <Badge tone="warning">Self-signed</Badge> },
  { title: 'Expires', render: ({ expires_at: time }) => expiryOf(time) },
];

export function CertificatesPage(): JSX.Element {
  const certificates = useResource<ServerCertificate[]>(PATH, { everyMs: 60_000 });
  const servers = certificates.data?.map(({ server }) => server) ?? [];
  const install = servers.length > 0 && (
    <ActionButton small icon={Upload} dialog={<InstallDialog servers={servers} />}>
      Install certificate
    </ActionButton>
  );
  return (
    <Page title="Certificates">
      <TablePanel
        title="Server certificates"
        description="Browsers and scripts verify these certificates. All members present the one that you install."
        actions={install}
        resource={certificates}
        columns={COLUMNS}
        rowKey={({ server }) => server}
        empty={<Empty icon={ShieldCheck} title="No server uses TLS" />}
      />
    </Page>
  );
}

function InstallDialog({ servers }: { readonly servers: readonly string[] }): JSX.Element {
  const run = async (values: FormData): Promise<JSX.Element> => {
    // A file input without a file submits an empty one.
    const chosen = FILE_FIELDS.flatMap((field) =>
      values
        .getAll(field)
        .filter((file): file is File => file instanceof File && file.name !== '')
        .map((file) => ({ field, file })),
    );
    const body = {
      servers: values.getAll('servers'),
      files: await Promise.all(
        chosen.map(({ field, file }) => readFile(file, MAX_FILE_BYTES, field)),
      ),
      password: values.get('file-password'),
    };
    try {
      const options = { body, timeoutMs: INSTALL_TIMEOUT_MS };
      return <Installed {...await request<InstalledCertificate>('PUT', PATH, options)} />;
    } catch (error) {
      // The member knows a file only by its position in the request.
      const field =
        error instanceof ApiError && chosen.find((_, at) => error.field === `files.${at}`)?.field;
      throw field ? fieldError(field, error.message) : error;
    }
  };
  return (
    <ActionDialog
      title="Install a certificate"
      confirm="Install"
      command={microctl('certificates', 'set', servers[0] ?? '', 'CERTIFICATE', 'KEY')}
      fieldNames={[...FILE_FIELDS, 'password', 'servers']}
      run={run}
    >
      <Field label="Certificate" name="certificate" hint="A .pem, .crt, .cer, .p7b or .pfx file.">
        <input type="file" name="certificate" required />
      </Field>
      <Field label="Private key" name="key" hint="Leave it out if the first file contains the key.">
        <input type="file" name="key" />
      </Field>
      <Field label="Intermediate certificates (optional)" name="chain">
        <input type="file" name="chain" multiple />
      </Field>
      <Field
        label="Password of the file (optional)"
        name="password"
        hint="For a .pfx file or an encrypted key."
      >
        <input type="password" name="file-password" autocomplete="new-password" />
      </Field>
      <FieldGroup label="Use it for" name="servers">
        {servers.map((server) => (
          <Field key={server} label={titleOf(server)}>
            <input type="checkbox" name="servers" value={server} defaultChecked />
          </Field>
        ))}
      </FieldGroup>
    </ActionDialog>
  );
}

function Installed(certificate: InstalledCertificate): JSX.Element {
  const { names, issuer, expires_at: expiry, late_members: late, warnings = [] } = certificate;
  return (
    <Dialog title="The certificate is installed">
      <Details
        items={[
          ['Valid for', names.join(', ')],
          ['Issuer', issuer ?? 'Self-signed'],
          ['Expires', expiryOf(expiry)],
        ]}
      />
      <p>
        Use one of these names from now on. Under any other address, your browser shows a warning.
      </p>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}.
        </Notice>
      ))}
      {late.length > 0 && (
        <Notice tone="warning">
          These members get the certificate when they are online again: {late.join(', ')}.
        </Notice>
      )}
    </Dialog>
  );
}

/** X.509 uses the year 9999 for a certificate that does not expire. */
function expiryOf(time: string): JSX.Element {
  return time.startsWith('9999') ? <span class="muted">Never</span> : <Time value={time} />;
}

function titleOf(server: string): string {
  return server === 'management' ? 'Console' : server;
}
