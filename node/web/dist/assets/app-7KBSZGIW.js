import"./chunk-M3DU35MS.js";
