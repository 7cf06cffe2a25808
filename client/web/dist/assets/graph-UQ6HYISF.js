import{g as a,h as b}from"./chunk-NOJA5E4F.js";import"./chunk-HBKMJS6O.js";export{b as Graph,a as pollMs};
