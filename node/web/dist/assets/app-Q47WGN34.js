import"./chunk-YIV7BVCE.js";
