import"./chunk-N22HO5NP.js";
