import"./chunk-SQDEAAU6.js";
