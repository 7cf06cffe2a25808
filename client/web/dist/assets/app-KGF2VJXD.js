import"./chunk-S4TB25FV.js";
