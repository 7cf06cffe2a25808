import"./chunk-RFFSZG7S.js";
