import"./chunk-HBKMJS6O.js";
