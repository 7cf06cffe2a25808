import"./chunk-RBW4NOWH.js";
