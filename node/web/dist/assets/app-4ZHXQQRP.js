import"./chunk-DO2LPQBM.js";
