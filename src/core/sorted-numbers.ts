/** A set of integers that can be walked in ascending order while it changes. */
export class SortedNumbers {
  readonly #numbers: number[] = [];

  get size(): number {
    return this.#numbers.length;
  }

  add(number: number): void {
    const count = this.#countUpTo(number);
    if (this.#numbers[count - 1] !== number) this.#numbers.splice(count, 0, number);
  }

  delete(number: number): void {
    const count = this.#countUpTo(number);
    if (this.#numbers[count - 1] === number) this.#numbers.splice(count - 1, 1);
  }

  /** Returns the lowest member that is greater than `number`. */
  findAbove(number: number): number | undefined {
    return this.#numbers[this.#countUpTo(number)];
  }

  /** Returns the highest member that is less than `number`. */
  findBelow(number: number): number | undefined {
    return this.#numbers[this.#countUpTo(number - 1) - 1];
  }

  #countUpTo(number: number): number {
    let low = 0;
    let high = this.#numbers.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#numbers[middle]! <= number) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
