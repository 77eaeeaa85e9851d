/** The options that select an S3-compatible server. They have a file of their own, because the client also uses them. */

/** An access key. */
export interface S3Credentials {
  /** The key's ID, as in `AWS_ACCESS_KEY_ID`. */
  readonly accessKeyId: string;
  /** The key's secret, as in `AWS_SECRET_ACCESS_KEY`. */
  readonly secretAccessKey: string;
  /** The token of temporary credentials. Default: none. */
  readonly sessionToken?: string;
}

/** How to reach an S3-compatible server. */
export interface S3Connection {
  /**
   * The server's URL, such as `https://s3.example.com:9000`. Default:
   * `MICROCLUSTER_BACKUP_S3_ENDPOINT`, `AWS_ENDPOINT_URL_S3` or `AWS_ENDPOINT_URL`, or else Amazon S3.
   */
  readonly endpoint?: string | undefined;
  /**
   * Whether the bucket goes into the URL's `path`, or into its host name (`virtual`). Default:
   * `MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE`, or else `path` with an endpoint.
   */
  readonly addressingStyle?: 'path' | 'virtual' | undefined;
  /**
   * The bucket's region. Default: `MICROCLUSTER_BACKUP_S3_REGION`, `AWS_REGION` or `AWS_DEFAULT_REGION`, or else
   * `us-east-1`.
   */
  readonly region?: string | undefined;
  /**
   * An object with `accessKeyId`, `secretAccessKey` and optionally `sessionToken`. Default: `credentialsFile`, or else
   * `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`, or else `AWS_SHARED_CREDENTIALS_FILE`.
   */
  readonly credentials?: S3Credentials | undefined;
  /**
   * An AWS credentials file, which is read again for each request. `AWS_PROFILE` selects its profile. Default:
   * `MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE`.
   */
  readonly credentialsFile?: string | undefined;
  /**
   * The timeout of each request, which transfers up to 8 MiB, in milliseconds, 100 to 3,600,000. Default 120,000.
   */
  readonly requestTimeoutMs?: number | undefined;
}
