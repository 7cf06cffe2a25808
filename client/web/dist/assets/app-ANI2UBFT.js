import"./chunk-LWYM2VBV.js";
