import"./chunk-5YHDPSAJ.js";
