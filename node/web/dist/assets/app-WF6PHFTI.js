import"./chunk-OMGD4TSU.js";
