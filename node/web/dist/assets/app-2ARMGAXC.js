import"./chunk-HEMGIX2I.js";
