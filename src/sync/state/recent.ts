/** Keeps what earlier requests have derived from a project, so that the next one need not repeat that. */

/** The number of keys, which lets a few projects or nodes take turns. */
const KEYS_MAX = 4;

/** A cache of the most recently stored values. Its user must check that a value is still valid. */
export class Recent<Value> {
  readonly #values = new Map<string, Value>();

  /** Returns the value of a key, unless later ones have displaced it. */
  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  /** Forgets the value of a key. */
  delete(key: string): void {
    this.#values.delete(key);
  }

  /** Stores a value, and returns it. */
  set(key: string, value: Value): Value {
    this.#values.delete(key);
    this.#values.set(key, value);
    if (this.#values.size > KEYS_MAX) this.#values.delete(this.#values.keys().next().value!);
    return value;
  }
}
