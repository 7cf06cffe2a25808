import"./chunk-M5N7LDHX.js";
