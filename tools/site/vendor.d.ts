// Types for the parts of Eleventy, Pagefind and Mermaid that the site uses.

interface EleventyConfig {
  addPassthroughCopy(paths: Record<string, string>): void;
  addTemplate(name: string, content: string, data: object): void;
  setLibrary(format: string, library: object): void;
}

declare class PagefindUI {
  constructor(options: { element: string; showImages: boolean; showSubResults: boolean; excerptLength: number; translations: Record<string, string> });
  triggerFilters(filters: Record<string, string>): void;
}

declare const mermaid: { initialize(options: { theme: string }): void };
