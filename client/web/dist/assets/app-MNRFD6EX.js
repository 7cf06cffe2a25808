import"./chunk-G3L2ILTE.js";
