import{a,b}from"./chunk-DIRDDZVI.js";import"./chunk-5YHDPSAJ.js";export{a as CatchUpBar,b as Earlier};
