import"./chunk-FYMXTFCM.js";
