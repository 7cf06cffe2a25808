import"./chunk-AEUF6UY2.js";
