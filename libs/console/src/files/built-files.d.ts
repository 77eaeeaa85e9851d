/** The build writes this module. Embedding the files lets a bundler include them. */
declare module '#built-files' {
  /** The text of each file of the user interface, by name. */
  export const FILES: Readonly<
    Record<'index.html' | 'console.js' | 'age.js' | 'console.css', string>
  >;
}
