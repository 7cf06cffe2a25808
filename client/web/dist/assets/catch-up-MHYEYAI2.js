import{a,b}from"./chunk-FNIF3GEL.js";import"./chunk-KFI22FOS.js";export{a as CatchUpBar,b as Earlier};
