// Binary search. Pure.

// The first index for which `reached` is true, if it stays so from there on.
/** @type {<T>(list: T[], reached: (item: T) => boolean) => number} */
export function search(list, reached) {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (reached(list[middle]))
      high = middle;
    else
      low = middle + 1;
  }
  return low;
}
