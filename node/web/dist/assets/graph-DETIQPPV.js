import{g as a,h as b}from"./chunk-MKZP5P4I.js";import"./chunk-YVUOS2GG.js";export{b as Graph,a as pollMs};
