import"./chunk-QMKFOSGE.js";
