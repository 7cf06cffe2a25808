import{a,b}from"./chunk-TT7PWHY3.js";import"./chunk-HEMGIX2I.js";export{a as CatchUpBar,b as Earlier};
