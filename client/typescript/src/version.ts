// In the package, finish.mjs replaces this with the version in package.json.

export const VERSION: string = "unknown";
