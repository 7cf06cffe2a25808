import{g as a,h as b}from"./chunk-SH34VVBU.js";import"./chunk-YI6TCKRN.js";export{b as Graph,a as pollMs};
