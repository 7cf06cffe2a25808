import"./chunk-GPZTZPMM.js";
