import"./chunk-O3EFNLNY.js";
