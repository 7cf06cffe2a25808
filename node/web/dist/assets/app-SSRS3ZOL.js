import"./chunk-IDNEIR6P.js";
