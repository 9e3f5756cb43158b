// The program of the keepers' thread. In the package, finish.mjs replaces this with the text of all its modules, so that
// the thread needs no files, and also starts from a bundle.

export const KEEPER_CODE: string = `require(${JSON.stringify(require.resolve("./keeper_thread.js"))})`;
