import"./chunk-PIMNBIZK.js";
