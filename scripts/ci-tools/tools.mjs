/** The programs that only some end-to-end tests need. `npm test` needs none of them. */
import { withBaseImage } from './base-image.mjs';
import { chromium } from './chromium.mjs';
import { goMicrocluster } from './go-microcluster.mjs';
import { fromConda, fromDebian, fromNpm } from './sources.mjs';

/**
 * For conda-forge and Debian, the key is the package's name. A Debian version omits Debian's revision, because the archive keeps only the latest.
 *
 * @type {Readonly<Record<string, import('./sources.mjs').Tool>>}
 */
export const CI_TOOLS = {
  actionlint: fromConda('1.7.12', ['actionlint']),
  'docker-compose': fromConda('5.5.1', ['docker-compose']),
  etcd: fromConda('3.4.16', ['etcd']),
  'kubernetes-client': fromConda('1.34.3', ['kubectl']),
  'kubernetes-server': fromConda('1.34.3', ['kube-apiserver', 'kube-controller-manager']),
  'mysql-server': fromConda('8.4.2', ['mysqld'], ['lib', 'share']),
  seaweedfs: fromConda('4.18', ['weed']),
  age: fromDebian('1.1.1', ['age', 'age-keygen']),
  'bind9-dnsutils': fromDebian('1:9.18', ['dig']),
  buildah: withBaseImage(fromDebian('1.28.2', ['buildah'])),
  chromium,
  'dnsmasq-base': fromDebian('2.90', ['dnsmasq'], 'usr/sbin'),
  haproxy: fromDebian('2.6', ['haproxy'], 'usr/sbin'),
  keepalived: fromDebian('1:2.2.7', ['keepalived'], 'usr/sbin'),
  lintian: fromDebian('2.116.3', ['lintian']),
  'mariadb-server-core': fromDebian('1:10.11', ['mariadbd'], 'usr/sbin'),
  'postgresql-15': fromDebian('15', ['initdb', 'postgres'], 'usr/lib/postgresql/15/bin'),
  systemd: fromDebian('252', ['systemctl'], 'bin'),
  xfsprogs: fromDebian('6.1.0', ['mkfs.xfs'], 'sbin'),
  'go-microcluster': goMicrocluster,
  'npm-11': fromNpm('npm@11.21.3', 'npm-11'),
  'npm-12': fromNpm('npm@12.2.3', 'npm-12'),
  pnpm: fromNpm('pnpm@12.32.0', 'pnpm'),
  verdaccio: fromNpm('verdaccio@6.10.4', 'verdaccio'),
};
