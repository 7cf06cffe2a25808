import"./chunk-SEXN4XWN.js";
