// Takes the place of the interface `clock` in unit tests. A test sets the time by mocking `Date`.
export const nowMs = () => Date.now();
