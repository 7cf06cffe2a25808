import"./chunk-LKEKGI62.js";
