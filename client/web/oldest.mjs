/** The oldest browsers that the page supports, by their names in MDN's compatibility data. docs/use/listen.md states them, and src/start.ts detects older ones. */
export const oldest = { chrome: 111, chrome_android: 111, firefox: 115, firefox_android: 115, safari: 16.2, safari_ios: 16.2 };

/** The same browsers as a target for esbuild. */
export const target = ["es2022", `chrome${oldest.chrome}`, `firefox${oldest.firefox}`, `safari${oldest.safari}`];
