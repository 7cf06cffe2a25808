import"./chunk-E2MHL74Z.js";
