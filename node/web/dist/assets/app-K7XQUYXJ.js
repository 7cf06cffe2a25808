import"./chunk-GPK3QH3Z.js";
