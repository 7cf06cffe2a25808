import"./chunk-E2DWLJXH.js";
