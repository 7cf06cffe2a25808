import{g as a,h as b}from"./chunk-5D25MHO2.js";import"./chunk-RINY3WI4.js";export{b as Graph,a as pollMs};
