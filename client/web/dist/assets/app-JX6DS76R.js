import"./chunk-LPXGYID4.js";
