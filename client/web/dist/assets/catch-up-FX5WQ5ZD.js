import{a,b}from"./chunk-4W3QTR6T.js";import"./chunk-LPXGYID4.js";export{a as CatchUpBar,b as Earlier};
