/** Message templates with `{name}` placeholders. */

export type TemplateValues = Readonly<Record<string, unknown>>;

export function fillTemplate(template: string, values: TemplateValues): string {
  return template.replace(/\{(\w+)\}/g, (_, name: string) => String(values[name]));
}
