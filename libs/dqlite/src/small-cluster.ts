/** Up to this size, it costs little if every member contacts every other. That work grows with the square of the size. */
const MAX_MEMBERS = 7;

export function isSmallCluster(members: number): boolean {
  return members <= MAX_MEMBERS;
}
