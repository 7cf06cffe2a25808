import"./chunk-R3TUWWBN.js";
