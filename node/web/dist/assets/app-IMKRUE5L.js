import"./chunk-3J4M5RXP.js";
