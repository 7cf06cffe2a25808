import{a,b}from"./chunk-KGEC6YFE.js";import"./chunk-U42HVZ4N.js";export{a as CatchUpBar,b as Earlier};
