import"./chunk-VF7GSH6S.js";
