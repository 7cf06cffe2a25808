import"./chunk-LBSBSTHJ.js";
