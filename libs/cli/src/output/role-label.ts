/** A member's role in a table, such as `voter (witness)`. */
export function roleLabel(member: {
  readonly role: string;
  readonly witness?: boolean | undefined;
}): string {
  return member.witness === true ? `${member.role} (witness)` : member.role;
}
