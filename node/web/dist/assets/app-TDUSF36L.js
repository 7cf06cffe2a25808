import"./chunk-2C3JAG64.js";
