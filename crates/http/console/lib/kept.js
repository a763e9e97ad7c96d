// What the browser keeps: the theme, the chosen columns, and where pictures may come from.

/** A browser may forbid storage. A choice then holds until the next reload. @type {Map<string, string>} */
const unstored = new Map();

/** @param {string} name */
export function kept(name) {
  try {
    return unstored.get(name) ?? localStorage.getItem(`vicinal-${name}`) ?? "";
  } catch {
    return "";
  }
}

/** @param {string} name @param {string} value */
export function keep(name, value) {
  try {
    localStorage.setItem(`vicinal-${name}`, value);
  } catch {
    unstored.set(name, value);
  }
}
