import"./chunk-XO5WV4JS.js";
