import"./chunk-2HEQOGC3.js";
