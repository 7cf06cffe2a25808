import"./chunk-3XZGDBFO.js";
