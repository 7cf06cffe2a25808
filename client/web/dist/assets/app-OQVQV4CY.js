import"./chunk-IPLLTKL5.js";
