import"./chunk-GEALIBKQ.js";
