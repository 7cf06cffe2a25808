import"./chunk-THGPBU4T.js";
