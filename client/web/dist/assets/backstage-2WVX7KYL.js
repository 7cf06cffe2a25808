import{a,b,c}from"./chunk-VSVWF66Z.js";import"./chunk-Z3WYXFVV.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
