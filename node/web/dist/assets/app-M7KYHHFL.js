import"./chunk-YVUOS2GG.js";
